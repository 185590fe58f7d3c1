// Keys and values are arbitrary bytes. The console holds them in byte strings, which have one
// character from U+0000 to U+00FF for each byte. They sort like keys, and atob and btoa convert
// them from and to the Base64 of the JSON API.

export type Bytes = string;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Characters that are invisible, or that change the layout of the text around them. */
const HIDDEN = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]|(?! )\p{Zs}/gu;
/** A byte that may start a multi-byte UTF-8 sequence with its continuation, or any other byte. */
const NON_ASCII =
  /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g;

export function fromBase64(text: string | undefined): Bytes {
  return atob(text ?? "");
}

export function toArray(bytes: Bytes): Uint8Array {
  const array = new Uint8Array(bytes.length);
  for (let i = 0; i < bytes.length; i++) array[i] = bytes.charCodeAt(i);
  return array;
}

export function fromText(text: string): Bytes {
  const array = encoder.encode(text);
  const chunkBytes = 8192;
  let bytes = "";
  for (let i = 0; i < array.length; i += chunkBytes) {
    bytes += String.fromCharCode(...array.subarray(i, i + chunkBytes));
  }
  return bytes;
}

/** Returns the exact text, including a byte order mark, or undefined for invalid UTF-8. */
export function exactText(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

/** Returns undefined if the bytes are not valid UTF-8. */
export function toText(bytes: Bytes): string | undefined {
  return exactText(toArray(bytes));
}

export function hexOfByte(byte: string): string {
  return byte.charCodeAt(0).toString(16).padStart(2, "0");
}

export function byteOfHex(digits: string): Bytes {
  return String.fromCharCode(parseInt(digits, 16));
}

function escapeBytes(bytes: Bytes): string {
  return bytes.replace(/[^]/g, (byte) => `\\x${hexOfByte(byte)}`);
}

/** Replaces the hidden characters of a text with the escapes of their bytes, such as \x1b. */
export function printable(text: string): string {
  return text.replace(HIDDEN, (character) => escapeBytes(fromText(character)));
}

/** Like printable, but also escapes a space at either end, so that "root " differs from "root". */
export function showName(name: string): string {
  return printable(name).replace(/^ | $/g, escapeBytes);
}

/** Returns a printable text that identifies the key. parseKey is the inverse. */
export function showKey(key: Bytes): string {
  const decoded = key
    .replace(/\\/g, "\\\\")
    .replace(NON_ASCII, (sequence) => toText(sequence) ?? escapeBytes(sequence));
  return showName(decoded);
}

/** Resolves the escapes \xNN and \\. Any other backslash stands for itself. */
export function parseKey(text: string): Bytes {
  return fromText(text).replace(/\\(?:\\|x([0-9a-fA-F]{2}))/g, (_, digits?: string) =>
    digits === undefined ? "\\" : byteOfHex(digits),
  );
}

/** Returns the bytes as hexadecimal pairs, 16 on a line. */
export function toHex(bytes: Bytes): string {
  return bytes.replace(/[^]/g, (byte, i: number) => {
    const separator = i % 16 === 0 ? "\n" : " ";
    return (i === 0 ? "" : separator) + hexOfByte(byte);
  });
}

/** Ignores white space. Returns undefined unless the rest consists of hexadecimal pairs. */
export function parseHex(text: string): Bytes | undefined {
  const digits = text.replace(/\s+/g, "");
  if (digits.length % 2 !== 0 || /[^0-9a-fA-F]/.test(digits)) return undefined;
  return digits.replace(/../g, byteOfHex);
}
