// Guesses the names that follow in a sorted list, so that a scan can read ahead.

const DIGITS = "0123456789";
const ALPHANUMERICS = `${DIGITS}abcdefghijklmnopqrstuvwxyz`;

/** Counts up like an odometer. Returns undefined after the highest name. */
function increment(name: string, alphabet: string): string | undefined {
  let zeros = "";
  for (let i = name.length - 1; i >= 0; i--) {
    const next = Array.from(alphabet).find((character) => character > name.charAt(i));
    if (next !== undefined) return name.slice(0, i) + next + zeros;
    zeros += "0";
  }
  return undefined;
}

/**
 * Returns up to `count` ascending names. They count up at the position where `last` differs from
 * `previous`, or else at its end. They add only letters and digits to a part of `last`.
 */
export function guessNextNames(
  previous: string | undefined,
  last: string,
  count: number,
): string[] {
  let length = 1;
  while (length < last.length && (previous ?? last)[length - 1] === last[length - 1]) length++;
  const alphabet = /\d$/.test(last.slice(0, length)) ? DIGITS : ALPHANUMERICS;
  const names: string[] = [];
  let name = increment(last.slice(0, length), alphabet);
  for (; name !== undefined && names.length < count; name = increment(name, alphabet)) {
    names.push(name);
  }
  return names;
}
