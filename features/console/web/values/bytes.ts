// Conversions from bytes to text.

const lenientDecoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Returns the text, with U+FFFD in place of invalid UTF-8. */
export function lenientText(bytes: Uint8Array): string {
  return lenientDecoder.decode(bytes);
}

export function base64(bytes: Uint8Array): string {
  const chunkSize = 3 * 2048; // A multiple of three needs no padding.
  let result = "";
  for (let start = 0; start < bytes.length; start += chunkSize) {
    result += btoa(String.fromCharCode(...bytes.subarray(start, start + chunkSize)));
  }
  return result;
}

/** Compares each byte with the character code at the same position of `prefix`. */
export function startsWith(bytes: Uint8Array, prefix: string): boolean {
  return String.fromCharCode(...bytes.subarray(0, prefix.length)) === prefix;
}
