// What the API puts in the place of a value that the user may not see. Each function says where its marker is written,
// and TestMarkersAreStillWritten fails if one changes there.

/**
 * isWithheld reports whether the API has put words in the place of a job's name, which has no spaces.
 * Written in store/internal/answers as "a job of scope "
 * Written in store/internal/answers as "a job without a scope"
 * @param {string} name
 */
export const isWithheld = (name) => name.includes(" ");

/**
 * isRedacted reports whether the API has hidden a part of a value.
 * Written in internal/option as "[redacted]"
 * @param {string} value
 */
export const isRedacted = (value) => value.includes("[redacted]");
