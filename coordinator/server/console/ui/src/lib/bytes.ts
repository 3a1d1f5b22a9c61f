// Conversions between bytes and the forms in which they are shown and edited. None of them changes a byte silently.

export type Data = Uint8Array<ArrayBuffer>;

export function fromText(text: string): Data {
  return new TextEncoder().encode(text);
}

export function fromApi(bytes: { text?: string; base64?: string }): Data {
  if (bytes.text !== undefined) return fromText(bytes.text);
  const binary = atob(bytes.base64 ?? "");
  const data = new Uint8Array(binary.length);
  for (let i = 0; i < data.length; i++) data[i] = binary.charCodeAt(i);
  return data;
}

export function toBase64(data: Data): string {
  const CHUNK = 3 * 8192; // a multiple of three needs no padding
  let text = "";
  for (let offset = 0; offset < data.length; offset += CHUNK) text += btoa(String.fromCharCode(...data.subarray(offset, offset + CHUNK)));
  return text;
}

export function toApi(data: Data): { size: number; truncated: boolean; text?: string; base64?: string } {
  const text = toText(data);
  return { size: data.length, truncated: false, ...(text === null ? { base64: toBase64(data) } : { text }) };
}

/** Null if the data is not UTF-8. A byte-order mark stays in the text. */
export function toText(data: Data): string | null {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(data);
  } catch {
    return null;
  }
}

const CONTROL = /[^\P{Cc}\t\n\r]/u;

export function isReadable(text: string | null): text is string {
  return text !== null && !CONTROL.test(text);
}

/** Replaces control characters, and those that are invisible or reorder text, with escapes. Tabs and line feeds stay. */
export function escapeInvisible(text: string): string {
  return text.replace(/[^\P{Cc}\t\n]|[\u200b\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]/gu, (character) => {
    const code = character.charCodeAt(0);
    return code < 0x20 ? String.fromCharCode(0x2400 + code) : `\\u${code.toString(16).padStart(4, "0")}`;
  });
}

export function sameBytes(a: Data, b: Data): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}

const DIGITS = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

function pairs(row: Data): string {
  let text = "";
  for (const byte of row) text += `${text && " "}${DIGITS[byte] ?? ""}`;
  return text;
}

function mapRows(data: Data, width: number, line: (row: Data, offset: number) => string): string {
  const lines: string[] = [];
  for (let offset = 0; offset < data.length; offset += width) lines.push(line(data.subarray(offset, offset + width), offset));
  return lines.join("\n");
}

export function toHex(data: Data): string {
  return mapRows(data, 16, pairs);
}

/** Null unless the text is pairs of hexadecimal digits, with any white space between the pairs. */
export function fromHex(text: string): Data | null {
  if (text.split(/\s+/).some((word) => word.length % 2 !== 0)) return null;
  const digits = text.replace(/\s+/g, "");
  if (/[^0-9a-f]/i.test(digits)) return null;
  return new Uint8Array(digits.length / 2).map((_, i) => parseInt(digits.slice(2 * i, 2 * i + 2), 16));
}

export function hexDump(data: Data, width: number): string {
  return mapRows(data, width, (row, offset) => {
    const ascii = String.fromCharCode(...row.map((byte) => (byte >= 0x20 && byte < 0x7f ? byte : 0x2e)));
    return `${offset.toString(16).padStart(6, "0")}  ${pairs(row).padEnd(3 * width)} ${ascii}`;
  });
}

export function download(name: string, data: Data): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([data], { type: "application/octet-stream" }));
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
}
