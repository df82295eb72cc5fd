// Reads an attempt's output, by range or as a live stream, and joins its pieces into lines.

import {address, denied, jobPath, Problem} from "../api.js";
import {warnings} from "../executions/cut.js";
import {after, plain} from "./ansi.js";

/**
 * @typedef {object} Of identifies an output
 * @property {string} job
 * @property {string} id of the execution, with the slot where there are several
 * @property {number} attempt
 * @property {string} stream "stdout", "stderr", or "" for both as they came
 */
/**
 * @typedef {object} Piece one write
 * @property {string} text
 * @property {string} [stream] absent, like at, in the output that a result keeps
 * @property {string} [at]
 * @property {Uint8Array} [bytes] the raw bytes, if they are not valid text
 */
/**
 * @typedef {object} Part
 * @property {Piece[]} pieces
 * @property {number} from its offset in bytes
 * @property {number} size of the whole output at that time
 * @property {number | null} line the number of its first line; null if unknown
 * @property {string | null} follow the position to follow from; null: only from the start
 * @property {string} warning why output is missing
 */

/**
 * outputAddress returns the URL of an output.
 * @param {Of} of
 * @param {Record<string, unknown>} [more]
 */
export const outputAddress = (of, more) => address(jobPath(of.job, `/executions/${encodeURIComponent(of.id)}/output`),
  {attempt: of.attempt, stream: of.stream, ...more});

/**
 * readPart reads a range. A partial first line is dropped.
 * @param {Of} of
 * @param {string} range in bytes, as in HTTP: "-1000" for the last, "0-999" for the first
 * @param {AbortSignal} signal
 * @returns {Promise<Part>}
 */
export async function readPart(of, range, signal) {
  const response = await fetch(outputAddress(of, { records: true }), {
    headers: { Range: `bytes=${range}` },
    signal,
    credentials: "same-origin",
    cache: "no-store"
  }).catch((error) => {
    if (signal.aborted) throw error;
    throw new Problem("This member does not respond. The member or the network may be down.", "unreachable", 0);
  });
  const text = await response.text();
  if (response.status === 401) denied.call();
  const [, first, size] = /(\d*)-?\d*\/(\d+)/.exec(response.headers.get("Content-Range") ?? "") ?? [];
  if (response.status === 416) {
    return {
      pieces: [],
      from: 0,
      size: Number(size ?? 0),
      line: 1,
      follow: response.headers.get("X-Orrery-Follow"),
      warning: ""
    };
  }
  if (!response.ok) {
    throw new Problem(detailOf(text) || `The API returned status ${response.status}.`, "", response.status);
  }
  const pieces = response.headers.get("Content-Type")?.includes("ndjson") ? ofRecords(text) : [{ text }];
  const part = {
    pieces,
    from: Number(first ?? 0),
    size: Number(size ?? text.length),
    follow: response.headers.get("X-Orrery-Follow"),
    line: Number(response.headers.get("X-Orrery-Line")) || (Number(first ?? 0) === 0 ? 1 : null),
    warning: warnings(response.headers)[0] ?? "",
  };
  if (part.from > 0) dropRest(part);
  return part;
}

/** @param {string} text */
function detailOf(text) {
  try {
    return JSON.parse(text).detail;
  } catch {
    return text.trim();
  }
}

/**
 * @param {string} text a record a line
 * @returns {Piece[]}
 */
function ofRecords(text) {
  const decode = decoder();
  return text.split("\n").filter(Boolean).map((line) => decode(JSON.parse(line)));
}

/** decoder decodes records, also characters that are split across two. */
function decoder() {
  /** @type {Record<string, TextDecoder>} */
  const begun = {};
  return (/** @type {{data: string, raw?: string, stream: string, at: string}} */ { data, raw, stream, at }) => {
    if (!raw) return { text: data, stream, at };
    const bytes = Uint8Array.from(atob(raw), (char) => char.charCodeAt(0));
    begun[stream] ??= new TextDecoder();
    return { text: begun[stream].decode(bytes, { stream: true }), stream, at, bytes };
  };
}

const encoder = new TextEncoder();

/**
 * dropRest removes the partial first line of a part, unless that is all it has.
 * @param {Part} part
 */
function dropRest(part) {
  const at = part.pieces.findIndex((piece) => piece.text.includes("\n"));
  if (at < 0) return;
  const { text, bytes, ...piece } = part.pieces[at];
  const end = text.indexOf("\n") + 1;
  for (const before of part.pieces.slice(0, at)) part.from += (before.bytes ?? encoder.encode(before.text)).length;
  part.from += bytes ? bytes.indexOf(10) + 1 : encoder.encode(text.slice(0, end)).length;
  part.pieces.splice(0, at + 1, {...piece, text: text.slice(end) });
  if (part.line !== null) part.line++;
}

/**
 * @typedef {object} Listener
 * @property {(piece: Piece) => void} piece
 * @property {(end: {truncated?: boolean, missing?: string}) => void} end there will be no more
 * @property {(on: boolean) => void} connected
 */

/**
 * follow streams output until the attempt ends or signal is aborted. It resumes after a broken connection,
 * and disconnects while the tab is hidden.
 * @param {Of} of
 * @param {string} after the position to start from; see Part.follow
 * @param {Listener} listener
 * @param {AbortSignal} signal
 */
export function follow(of, after, listener, signal) {
  /** @type {EventSource | null} */
  let source = null;
  let failures = 0;
  /** @type {number | undefined} */
  let again;
  const decode = decoder();

  function open() {
    clearTimeout(again);
    if (source || document.hidden || signal.aborted) return;
    source = new EventSource(outputAddress(of, { follow: true, after }));
    source.addEventListener("open", () => listener.connected(true));
    source.addEventListener("output", (event) => {
      failures = 0;
      if (event.lastEventId) after = event.lastEventId;
      listener.piece(decode(JSON.parse(event.data)));
    });
    source.addEventListener("end", (event) => {
      leave();
      listener.end(JSON.parse(event.data));
    });
    source.addEventListener("error", (event) => {
      listener.connected(false);
      close();
      if (event instanceof MessageEvent && event.lastEventId === "end") {
        leave();
        return listener.end({ missing: JSON.parse(event.data).detail });
      }
      again = setTimeout(open, Math.min(30, 2 ** failures++) * 1000);
    });
  }

  function close() {
    source?.close();
    source = null;
  }

  function leave() {
    clearTimeout(again);
    close();
    document.removeEventListener("visibilitychange", onVisibility);
  }

  function onVisibility() {
    if (document.hidden) close();
    else open();
  }

  document.addEventListener("visibilitychange", onVisibility);
  signal.addEventListener("abort", leave);
  open();
}

/**
 * @typedef {object} Line
 * @property {string} raw as written, without the line break
 * @property {string} text the visible text
 * @property {number} style at its start
 * @property {boolean} err part of it went to stderr
 * @property {string} [at] the time of its first write
 * @property {number} left the characters dropped from a very long line
 */

/** longest is how much of a line is kept. Nobody reads more, and browsers are slow with it. */
const longest = 20_000;

/** latest is how much is kept of a line that is written over again and again, such as a progress bar. */
const latest = 2_000;

/**
 * joiner returns a function that appends pieces to lines.
 * @returns {(lines: Line[], piece: Piece) => void}
 */
export function joiner() {
  let ended = true; // the last line is complete
  return (lines, { text, stream, at }) => {
    const parts = text.split("\n");
    const rest = parts.pop();
    const add = (/** @type {string} */ part, /** @type {boolean} */ whole) => {
      let line = lines[lines.length - 1];
      if (ended || !line) {
        line = { raw: "", text: "", style: line ? after(line.raw, line.style) : 0, err: false, at, left: 0 };
        lines.push(line);
      }
      line.err ||= stream === "stderr" && part !== "";
      write(line, part);
      ended = whole;
    };
    for (const part of parts) add(part, true);
    if (rest) add(rest, false);
  };
}

/**
 * @param {Line} line
 * @param {string} text
 */
function write(line, text) {
  if (!text) return;
  line.raw += text;
  if (line.raw.length > 2 * latest && line.raw.lastIndexOf("\r", line.raw.length - 2) >= line.raw.length - latest) {
    line.raw = line.raw.slice(line.raw.indexOf("\r", line.raw.length - latest));
  } else if (line.raw.length > longest) {
    line.left += line.raw.length - longest;
    line.raw = line.raw.slice(0, longest);
  }
  line.text = plain(line.raw);
}
