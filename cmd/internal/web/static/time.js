// Formats instants and durations, and computes days and hours in a time zone, where a day may have 23 or 25 hours.

/** setting holds the reader's choice of a zone: "local", "UTC", or "job" for that of the job which a page is about. */
const setting = "orrery.zone";

/** local is looked up once, as lists of jobs have thousands of times, and late: the first use of Intl is slow. */
let local = "";

/** @type {string | undefined} */
let ofJob;

/** @type {Set<() => void>} */
const watchers = new Set();

/** zone decides in which zone times are shown. A page has one, which the frame names. */
export const zone = {
  /** @returns {"local" | "UTC" | "job"} */
  get choice() {
    const kept = localStorage.getItem(setting);
    return kept === "UTC" || kept === "job" ? kept : "local";
  },
  set choice(to) {
    localStorage.setItem(setting, to);
    for (const fn of [...watchers]) fn();
  },
  /** local is the browser's zone; UTC if it knows none. */
  get local() {
    local ||= (Intl.DateTimeFormat().resolvedOptions().timeZone || "UTC").replace("Etc/Unknown", "UTC");
    return local;
  },
  /** cluster is the zone of jobs that name none. */
  cluster: "UTC",
  /** job is the zone of the job that the open page is about, if any. */
  get job() {
    return ofJob;
  },
  set job(to) {
    const changes = to !== ofJob && this.choice === "job";
    ofJob = to;
    if (changes) {
      for (const fn of [...watchers]) fn();
    }
  },
  /**
   * watch calls fn whenever the zone of the open page may have changed.
   * @param {() => void} fn
   * @param {AbortSignal} [signal]
   */
  watch(fn, signal) {
    watchers.add(fn);
    signal?.addEventListener("abort", () => watchers.delete(fn));
  },
  /** of returns the name of the zone of the open page. */
  of() {
    return this.choice === "UTC" ? "UTC" : (this.choice === "job" && this.job) || this.local;
  },
};

/**
 * zoneName is a zone as people write it: America/New York.
 * @param {string} name
 */
export const zoneName = (name) => name.replaceAll("_", " ");

/** @type {Map<string, Intl.DateTimeFormat>} */
const formats = new Map();

/**
 * @param {string} timeZone
 * @param {Intl.DateTimeFormatOptions} options
 */
function format(timeZone, options) {
  const key = timeZone + JSON.stringify(options);
  let known = formats.get(key);
  if (!known) {
    try {
      known = new Intl.DateTimeFormat("en-GB", { timeZone, ...options });
    } catch {
      known =
        new Intl.DateTimeFormat("en-GB", { timeZone: "UTC", ...options }); // a zone that this browser does not know
    }
    formats.set(key, known);
  }
  return known;
}

/**
 * instant parses a time; null if it is unset.
 * @param {string | number | Date | null | undefined} at
 * @returns {Date | null}
 */
export function instant(at) {
  if (!at || (typeof at === "string" && at.startsWith("0001-"))) return null;
  const read = new Date(at);
  return Number.isNaN(read.getTime()) ? null : read;
}

/**
 * clock is the time of day: 03:02:11.
 * @param {Date} at
 * @param {string} [inZone]
 * @param {boolean} [seconds]
 */
export const clock = (at, inZone = zone.of(), seconds = true) =>
  format(inZone, {hour: "2-digit", minute: "2-digit", ...(seconds ? {second: "2-digit"} : {}), hour12: false})
    .format(at);

/**
 * day is Mon 21 Dec, with the year where it is not this one.
 * @param {Date} at
 * @param {string} [inZone]
 */
export function day(at, inZone = zone.of()) {
  const other =
    format(inZone, { year: "numeric" }).format(at) !== format(inZone, { year: "numeric" }).format(new Date());
  return format(inZone, { weekday: "short", day: "numeric", month: "short", ...(other ? { year: "numeric" } : {}) })
    .format(at)
    .replace(",", "");
}

/**
 * when is the time, with the day where it is not today.
 * @param {Date} at
 * @param {string} [inZone]
 * @param {boolean} [seconds]
 */
export function when(at, inZone = zone.of(), seconds = true) {
  const time = clock(at, inZone, seconds);
  return day(at, inZone) === day(new Date(), inZone) ? time : `${day(at, inZone)} ${time}`;
}

/**
 * full formats an instant with all details.
 * @param {Date} at
 * @param {string} [inZone]
 */
export const full = (at, inZone = zone.of()) =>
  `${format(inZone, {weekday: "short", day: "numeric", month: "short", year: "numeric"}).format(at).replace(",", "")} `
  +
  `${clock(at, inZone)} ${zoneName(inZone)}`;

/**
 * span is a duration in its two largest units: 340 ms, 12.3 s, 4 min 5 s, 2 h 10 min, 3 d 4 h.
 * @param {number} seconds
 */
export function span(seconds) {
  const n = Math.max(0, seconds);
  if (n === 0) return "0 s";
  if (n < 1) return `${Math.round(n * 1000)} ms`;
  if (n < 60) return `${n < 10 && n % 1 ? n.toFixed(1) : Math.floor(n)} s`;
  /** @type {[number, string, number, string][]} */
  const units = [[3600, "min", 60, "s"], [86400, "h", 3600, "min"], [Infinity, "d", 86400, "h"]];
  const smaller = { min: 1, h: 60, d: 3600 };
  for (const [below, large, size, small] of units) {
    if (n >= below) continue;
    const whole = Math.floor(n / size);
    const rest = Math.floor((n - whole * size) / smaller[/** @type {"min"} */ (large)]);
    return rest ? `${whole} ${large} ${rest} ${small}` : `${whole} ${large}`;
  }
  return "";
}

/**
 * ago says how long ago an instant was, or in what time it will be.
 * @param {Date} at
 */
export function ago(at) {
  const seconds = (Date.now() - at.getTime()) / 1000;
  const words = coarse(Math.abs(seconds));
  if (Math.abs(seconds) < 1) return "now";
  return seconds > 0 ? `${words} ago` : `in ${words}`;
}

/** schedule.held says why no job starts when it is due; "" if they do. */
export const schedule = {
  held: ""
};

/**
 * until formats the time until a due time.
 * @param {Date} at
 */
export const until = (at) => (schedule.held ? "on hold" : ago(at));

/**
 * lasted formats the time since an instant.
 * @param {Date} at
 */
export const lasted = (at) => span(Math.max(0, Math.floor((Date.now() - at.getTime()) / 1000)));

/** @param {number} seconds */
function coarse(seconds) {
  if (seconds < 60) return `${Math.floor(seconds)} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 2 * 86400) {
    return `${Math.floor(seconds / 3600)} ` +
      `h${seconds < 36000 && seconds % 3600 >= 60 ? ` ${Math.floor((seconds % 3600) / 60)} min` : ""}`;
  }
  return `${Math.floor(seconds / 86400)} d`;
}

/**
 * digits writes a number in groups of three: 1 204.
 * @param {number} n
 */
export const digits = (n) => n.toLocaleString("en").replaceAll(",", " ");

/**
 * plural counts things in words: 1 job, 1 204 jobs.
 * @param {number} n
 * @param {string} one
 * @param {string} [many]
 */
export const plural = (n, one, many = `${one}s`) => `${digits(n)} ${n === 1 ? one : many}`;

// Keeps "3 min ago" and "for 3 min" current.
setInterval(() => {
  if (document.hidden) return;
  for (const node of document.querySelectorAll("time[data-ago]")) {
    const at = instant(node.getAttribute("datetime"));
    const text = at && (node.getAttribute("data-ago") === "due" ? until(at) : ago(at));
    if (text && node.textContent !== text) node.textContent = text;
  }
  for (const node of document.querySelectorAll("time[data-lasts]")) {
    const at = instant(node.getAttribute("datetime"));
    if (at) node.textContent = lasted(at);
  }
}, 1000);

/** @type {Map<string, Intl.DateTimeFormat>} */
const fieldFormats = new Map();

/** hour is an hour in milliseconds. */
export const hour = 3600_000;

/**
 * fields returns the date and time of an instant in a zone.
 * @param {Date | number} at
 * @param {string} zone
 * @returns {{date: string, hour: number, asUTC: number}} date: 2026-12-21; asUTC: the instant at which UTC shows the
 *   same
 */
export function fields(at, zone) {
  let format = fieldFormats.get(zone);
  if (!format) {
    format = new Intl.DateTimeFormat("en-GB", {
      timeZone: zone,
      year: "numeric",
      month: "2-digit",
      day: "2-digit",
      hour: "2-digit",
      minute: "2-digit",
      second: "2-digit",
      hourCycle: "h23"
    });
    fieldFormats.set(zone, format);
  }
  const part = Object.fromEntries(format.formatToParts(at).map(({ type, value }) => [type, value]));
  const date = `${part.year}-${part.month}-${part.day}`;
  return { date, hour: Number(part.hour), asUTC: Date.parse(`${date}T${part.hour}:${part.minute}:${part.second}Z`) };
}

/**
 * shortDuration drops the zero units of a duration: 720h for 720h0m0s.
 * @param {any} text
 */
export const shortDuration = (text) => String(text ?? "").replace(/([hm])0s$/, "$1").replace(/h0m$/, "h");
