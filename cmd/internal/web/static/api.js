// The API client. URLs are relative to this file, so the pages work behind any prefix that a proxy adds.

const root = new URL("..", import.meta.url);

/** Problem is an error response, or a request that got none. */
export class Problem extends Error {
  /**
   * @param {string} text
   * @param {string} code the API's error code, or "unreachable"
   * @param {number} status 0: no response
   * @param {any} [more] the other fields of the problem
   */
  constructor(text, code, status, more) {
    super(text);
    this.code = code;
    this.status = status;
    this.more = more ?? {};
  }
}

/** unreachable is the problem of a request without a response. */
export const unreachable = () =>
  new Problem("This member does not respond. The member or the network may be down.", "unreachable", 0);

/** latest is the log index of the newest response. Later responses must not be older. */
let latest = 0;

/** denied.call is called when a request has no valid token. */
export const denied = {
  call: () => {}
};

/**
 * @typedef {object} Answer
 * @property {any} data the parsed JSON, or else the text; null for an empty body
 * @property {Headers} headers
 * @property {number} status
 */

/**
 * request sends a request.
 * @param {string} method
 * @param {string} path relative to the API's root, without a leading slash
 * @param {{query?: Record<string, unknown> | URLSearchParams, body?: unknown, headers?: Record<string, string>,
 *   signal?: AbortSignal}} [o] query values that are null, false or "" are omitted; a body that is neither a string nor
 *   a file is sent as JSON
 * @returns {Promise<Answer>}
 */
export async function request(method, path, o = {}) {
  return read(await send(method, path, o), path);
}

/**
 * events sends a request that is answered with server-sent events.
 * @param {string} path
 * @param {Parameters<typeof request>[2]} o
 * @param {(kind: string, data: any) => void} onEvent
 */
export async function events(path, o, onEvent) {
  const response = await send("POST", path, o);
  if (!response.ok || !response.body) return void (await read(response, path));
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let text = "";;) {
    const { value, done } = await reader.read();
    if (done) return;
    const all = (text + value).split("\n\n");
    text = all.pop() ?? "";
    for (const one of all) {
      const [, kind, data] = /^event: (.*)\n(?:id: .*\n)?data: (.*)$/m.exec(one) ?? [];
      if (kind === "error") throw problem(JSON.parse(data), 500);
      if (kind) onEvent(kind, JSON.parse(data));
    }
  }
}

/**
 * @param {string} method
 * @param {string} path
 * @param {NonNullable<Parameters<typeof request>[2]>} o
 */
async function send(method, path, o = {}) {
  const headers =
    new Headers({ Accept: "application/json, application/problem+json, text/plain, text/yaml", ...o.headers });
  if (method !== "GET") {
    headers.set(
      "Idempotency-Key", crypto.getRandomValues(new Uint32Array(4)).join("-")); // one effect, however often it is sent
  }
  if (latest && !headers.has("X-Orrery-Index")) headers.set("X-Orrery-Index", String(latest));
  /** @type {string | Blob | undefined} */
  let body;
  if (o.body instanceof Blob) {
    body = o.body;
    headers.set("Content-Type", "application/octet-stream");
  } else if (o.body !== undefined) {
    body = typeof o.body === "string" ? o.body : JSON.stringify(o.body);
    if (!headers.has("Content-Type")) {
      headers.set("Content-Type", typeof o.body === "string" ? "text/plain" : "application/json");
    }
  }
  const url = new URL(address(path, o.query));
  // A person has typed such a definition, so none of its keys may be ignored.
  try {
    return await fetch(url.href, { method, headers, body, signal: o.signal, credentials: "same-origin" });
  } catch (error) {
    if (o.signal?.aborted) throw error;
    throw unreachable();
  }
}

/**
 * @param {Response} response
 * @param {string} path
 * @returns {Promise<Answer>}
 */
async function read(response, path) {
  latest = Math.max(latest, Number(response.headers.get("X-Orrery-Index")) || 0);
  const kind = response.headers.get("Content-Type") ?? "";
  const text = await response.text();
  const data = kind.includes("json") && text ? JSON.parse(text) : text || null;
  if (response.ok) return { data, headers: response.headers, status: response.status };
  if (response.status === 401 && path !== "v1/session") denied.call();
  throw problem(data, response.status);
}

/**
 * @param {any} data the response body
 * @param {number} status
 */
function problem(data, status) {
  const detail = data?.detail ?? (typeof data === "string" ? data.trim() : "") ?? "";
  return new Problem(detail || `The API returned status ${status}.`, data?.code ?? String(status), status, data ?? {});
}

/**
 * get sends a GET request and returns the body.
 * @param {string} path
 * @param {Record<string, unknown> | URLSearchParams | null} [query]
 * @param {AbortSignal} [signal]
 * @returns {Promise<any>}
 */
export const get = async (path, query, signal) => (await request("GET", path, {query: query ?? {}, signal})).data;

/**
 * post sends a POST request and returns the body.
 * @param {string} path
 * @param {unknown} [body]
 * @param {Record<string, unknown>} [query]
 * @returns {Promise<any>}
 */
export const post = async (path, body, query) => (await request("POST", path, {body, query})).data;

/**
 * address returns the URL of an API path, for links and streams.
 * @param {string} path
 * @param {Record<string, unknown> | URLSearchParams} [query]
 * @returns {string}
 */
export function address(path, query) {
  const url = new URL(path, root);
  const pairs = query instanceof URLSearchParams ? [...query] : Object.entries(query ?? {});
  for (const [name, value] of pairs) {
    if (value !== null && value !== undefined && value !== false && value !== "") {
      url.searchParams.append(name, value === true ? "true" : String(value));
    }
  }
  return url.href;
}

/**
 * pathOf returns the API path of a definition, or of a resource below it.
 * @param {string} kind job, calendar, pause or resource
 * @param {string} name
 * @param {string} [below]
 */
export const pathOf = (kind, name, below = "") => `v1/${kind}s/${encodeURIComponent(name)}${below}`;

/**
 * jobPath returns the API path of a job, or of a resource below it.
 * @param {string} job
 * @param {string} [below]
 */
export const jobPath = (job, below = "") => pathOf("job", job, below);
