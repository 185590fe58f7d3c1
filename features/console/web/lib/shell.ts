// Quotes arguments for commands that the user pastes into a shell, as `kvorumctl history` does.

import { type Bytes, printable, toText } from "./bytes";

const SPECIAL = /[^\w/.:@,+-]/g;

/**
 * Returns a word from which a shell passes on exactly these bytes. Bytes that cannot be displayed
 * use the $'...' form of bash and zsh. No argument can contain a zero byte.
 */
export function shellWord(bytes: Bytes): string {
  if (bytes !== "" && bytes.search(SPECIAL) < 0) return bytes;
  const text = toText(bytes);
  // fish treats a backslash as an escape even in single quotes.
  if (text !== undefined && printable(text) === text)
    return `'${text.replace(/['\\]/g, "'\\$&'")}'`;
  // This form has no quote or space inside, so it stays one word even in a shell that lacks it.
  const octal = (byte: string) => `\\${byte.charCodeAt(0).toString(8).padStart(3, "0")}`;
  return `$'${bytes.replace(SPECIAL, octal)}'`;
}
