// All that the pages read out of the API's texts, where an answer has no field for it. Most of it only changes how a
// text is shown, and leaves one that does not match as it is. Each function says where its phrases are written, and
// TestPhrasesAreStillWritten fails if one is reworded there.

/**
 * reasonParts splits a reason into its code and the words after it, which are "" if it has none.
 * Written in cmd/internal/service/status as ": "
 * @param {string} reason
 */
export function reasonParts(reason) {
  const [code, ...words] = reason.split(": ");
  return { code, words: words.join(": ") };
}

/**
 * pieces splits an explanation into plain text, instants and the executions that it names.
 * Written in cmd/internal/service/explain as "2006-01-02 15:04:05Z"
 * Written in cmd/internal/service/explain as " of execution %d"
 * @param {string} text
 * @returns {{text: string, at?: string, execution?: string}[]} at is in the form of RFC 3339
 */
export const pieces = (text) => text.split(/(\d{4}-\d\d-\d\d \d\d:\d\d:\d\dZ|execution \d+)/).map((part, i) => {
  if (i % 2 === 0) return { text: part };
  return part.startsWith("execution") ? { text: part, execution: part.slice("execution ".length) } : { text: part, at: part.replace(" ", "T") };
});

/**
 * explanationSentences splits the explanation of an execution into sentences, and leaves out the number of an attempt
 * that is the only one allowed.
 * Written in cmd/internal/service/explain as "attempt %d of %d"
 * Written in cmd/internal/service/explain as "It succeeded on %s with %s."
 * Written in cmd/internal/service/explain as "It is running on %s, %s, since"
 * @param {string} text
 */
export const explanationSentences = (text) => text.replace(/^Attempt 1 of 1 /, "It ").replace(/,? (with )?attempt 1 of 1/, "").split(/(?<=\.) (?=[A-Z])/).filter(Boolean);

/**
 * verdictSentences splits the verdict of a rehearsal, in which a sentence may begin with a number or a name.
 * Written in cmd/internal/service/rehearse as "runs start within %s."
 * @param {string} text
 */
export const verdictSentences = (text) => text.split(/(?<=\.) /);

/**
 * placed takes the position out of a line of an error's message, for errors that list no mistakes.
 * Written in cmd/internal/machine/text as "line %d, column %d"
 * @param {string} message
 * @returns {{message: string, line?: number, column?: number}}
 */
export function placed(message) {
  const found = /\bline (\d+)(?:, column (\d+))?:?\s*/.exec(message);
  return found ? { line: Number(found[1]), column: Number(found[2]) || undefined, message: message.replace(found[0], "") } : { message };
}

/**
 * ownOutput is the output of a failed execution without the reason, which comes first.
 * Written in cmd/internal/executor/spool as "; output:\n"
 * @param {string} output
 */
export const ownOutput = (output) => output.replace(/^.*; output:\n/, "");

/**
 * withoutClusterZone is the description of a schedule without its zone, if that is the cluster's.
 * Written in cmd/internal/api as "the cluster's zone"
 * @param {string} text
 */
export const withoutClusterZone = (text) => text.replace(/, the cluster's zone$/, "");

/**
 * pauseIn returns the name of a calendar's user if that is a pause, and "" if it is a job.
 * Written in store as "pause "
 * Written in cmd/internal/service/gateway as "pause "
 * @param {string} user
 */
export const pauseIn = (user) => (user.startsWith("pause ") ? user.slice("pause ".length) : "");

/**
 * isWithheld reports whether the API has put words in the place of a job's name, which has no spaces.
 * Written in store as "a job of scope "
 * Written in store as "a job without a scope"
 * @param {string} name
 */
export const isWithheld = (name) => name.includes(" ");

/**
 * notePieces splits a note on a due time around the time that it names, which is in the job's zone.
 * Written in cmd/internal/service/agenda as "paused until "
 * Written in cmd/internal/service/agenda as "must start by "
 * Written in cmd/internal/service/agenda as "Mon 2006-01-02 15:04"
 * @param {string} note
 * @returns {{before: string, date?: string, time?: string, after?: string}} without a date, it is that of the due time
 */
export function notePieces(note) {
  const [, before = note, date, time, after] = /^(paused until |must start by )(?:\w{3} (\d{4}-\d\d-\d\d) )?(\d\d:\d\d)(.*)/.exec(note) ?? [];
  return { before, date, time, after };
}

/**
 * withoutField is a warning without the field that it begins with, for readers who do not see the definition.
 * Written in internal/pause as "for: each window"
 * Written in internal/schedule as "dates: the calendar is empty"
 * @param {string} warning
 */
export const withoutField = (warning) => warning.replace(/^(for|dates|pause): /, "");

/**
 * isAboutNoEnd reports whether a warning says that a pause has no end.
 * Written in internal/pause as "until: missing: "
 * @param {string} warning
 */
export const isAboutNoEnd = (warning) => warning.startsWith("until: missing: ");

/**
 * isRedacted reports whether the API has hidden a part of a text.
 * Written in internal/option as "[redacted]"
 * @param {string} text
 */
export const isRedacted = (text) => text.includes("[redacted]");
