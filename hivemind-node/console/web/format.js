// Numbers, times and texts for people.

/** Hides passwords in URLs, and shows the characters that would reorder a line. @param {string} text */
export const readable = (text) =>
  text.replace(/(:\/\/[^\s/:@"]*):[^\s/"]*@/g, "$1:***@").replace(/[\u202a-\u202e\u2066-\u2069]/g, "\ufffd");

/** Records name a local user by its number, which also identifies a repeated write. @param {string} [author] */
export const person = (author = "") =>
  author.replace(/^user (\d+)(?= on |$)/, (_, uid) => (uid === "0" ? "root" : `a local user (uid ${uid})`));

export const number = new Intl.NumberFormat("en", { maximumFractionDigits: 1 }).format;

/** @param {number} amount @param {string} noun */
export const count = (amount, noun) => `${number(amount)} ${noun}${amount === 1 ? "" : "s"}`;

const twoDigits = new Intl.NumberFormat("en", { maximumSignificantDigits: 2 }).format;

/** Unlike `number`, it never rounds a small amount to zero. @param {number} amount */
export const precise = (amount) => (amount < 1 ? twoDigits(amount) : number(amount));

/** @param {number} bytes */
export function size(bytes) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${number(bytes / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/** @param {number} seconds */
export function duration(seconds) {
  const units = Object.entries({ d: 86400, h: 3600, min: 60 });
  const [unit, length] = units.find((one) => seconds >= one[1]) ?? ["s", 1];
  return `${number(seconds / length)} ${unit}`;
}

/** The local time, with the date unless it is today, and with the year unless it is this one. @param {number} ms */
export function clock(ms) {
  const date = new Date(ms);
  const day = date.toDateString();
  const now = new Date();
  const shownDay = date.getFullYear() === now.getFullYear() ? day.slice(4, 11) : `${day.slice(4)} `;
  return `${day === now.toDateString() ? "" : shownDay}${date.toTimeString().slice(0, 8)}`;
}

/** Whether each word of a search is in one of the texts, in any case. @param {string} search @param {(string | undefined)[]} texts */
export function matches(search, ...texts) {
  if (!search) return true;
  const all = texts.join(" ").toLowerCase();
  return search
    .toLowerCase()
    .split(" ")
    .every((word) => all.includes(word));
}

/** @param {unknown} error */
export const messageOf = (error) => (error instanceof Error ? error.message : String(error));
