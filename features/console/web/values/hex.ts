// Hex dumps in the layout of `hexdump -C`.

const ROW_BYTES = 16;
export const MAX_HEX_BYTES = 4 << 20;

const DIGITS = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0") + " ");

function formatRow(offset: number, row: Uint8Array): string {
  let digits = "";
  let ascii = "";
  row.forEach((byte, column) => {
    digits += (column === ROW_BYTES / 2 ? " " : "") + (DIGITS[byte] ?? "");
    ascii += byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : ".";
  });
  const address = offset.toString(16).padStart(8, "0");
  // Unlike concatenation, join() returns a flat string, which needs far less memory.
  return [address, "  ", digits.padEnd(3 * ROW_BYTES + 2), "|", ascii, "|"].join("");
}

/** Dumps up to 4 MiB. If there are more bytes, the last line gives their number. */
export function hexDump(bytes: Uint8Array): string {
  const shown = Math.min(bytes.length, MAX_HEX_BYTES);
  const rows: string[] = [];
  for (let offset = 0; offset < shown; offset += ROW_BYTES) {
    rows.push(formatRow(offset, bytes.subarray(offset, offset + ROW_BYTES)));
  }
  if (shown < bytes.length) rows.push(`(${String(bytes.length - shown)} more bytes are not shown)`);
  return rows.join("\n");
}
