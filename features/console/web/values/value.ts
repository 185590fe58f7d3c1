// Classifies a stored value and renders it as text, JSON, YAML or hex. A value that is damaged or
// exceeds a limit falls back to a simpler format. Nothing here uses the DOM.

import { decodeCbor, isCbor } from "../kubernetes/cbor";
import { encryptionProvider, isProtobuf, openEnvelope } from "../kubernetes/envelope";
import { decodeObject, objectType } from "../kubernetes/object";
import { Schema } from "../kubernetes/schema";
import { isSecretKey, maskSecrets, resemblesSecret } from "../kubernetes/secret";
import { exactText } from "../lib/bytes";
import { hexDump } from "./hex";
import { parseJson, printJson } from "./json";
import { DecodeError, isCollection, type Tree } from "./tree";
import { parseYaml } from "./yaml_parser";
import { printYaml } from "./yaml_printer";

export { foldManagedFields } from "../kubernetes/managed_fields";
export { MAX_HEX_BYTES } from "./hex";

export type Format = "text" | "json" | "yaml" | "hex";

export interface Value {
  /** For example "JSON", "Binary" or "Kubernetes apps/v1 Deployment". */
  readonly label: string;
  readonly byteLength: number;
  /** The formats that apply, the best first. "hex" always applies, and "text" to valid UTF-8. */
  readonly formats: readonly Format[];
  /** Whether the value holds a Kubernetes Secret, or may hold one that could not be decoded. */
  readonly secret: boolean;
  /** Why a Kubernetes value could not be decoded, or "". */
  readonly note: string;
  /** Unless `reveal` is set, no format contains the data of a Secret. */
  render(format: Format, reveal: boolean): string;
}

/** The result of decoding, before Secrets are masked. */
interface Content {
  readonly label: string;
  readonly formats: readonly Format[];
  readonly note?: string;
  /** The source of the "text" format, and of "yaml" unless "json" applies too. */
  readonly text?: string;
  /** One tree, or one for each document of a YAML stream. */
  readonly documents?: readonly Tree[];
}

const BYTE_ORDER_MARK = "\ufeff";
export const HIDDEN = "(hidden until the Secret is revealed)";

/** Returns undefined instead of throwing a DecodeError. */
function attempt<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

function undecoded(label: string, error: unknown): Content {
  const reason = error instanceof Error ? error.message : String(error);
  return { label, formats: ["hex"], note: `The value could not be decoded: ${reason}.` };
}

function kubernetesLabel(tree: Tree | undefined): string | undefined {
  const type = objectType(tree);
  return type && `Kubernetes ${type.apiVersion} ${type.kind}`;
}

async function readProtobuf(bytes: Uint8Array, load: () => Promise<unknown>): Promise<Content> {
  let label = "Kubernetes";
  try {
    const envelope = openEnvelope(bytes);
    label += ` ${envelope.apiVersion} ${envelope.kind}`;
    const object = decodeObject(envelope, await Schema.load(load));
    return { label, formats: ["yaml", "json", "hex"], documents: [object] };
  } catch (error) {
    return undecoded(label, error);
  }
}

function readCbor(bytes: Uint8Array): Content {
  try {
    const tree = decodeCbor(bytes);
    const label = kubernetesLabel(tree) ?? "CBOR";
    return { label, formats: ["yaml", "json", "hex"], documents: [tree] };
  } catch (error) {
    return undecoded("CBOR", error);
  }
}

function readJson(text: string): Content | undefined {
  const tree = attempt(() => parseJson(text.slice(text.startsWith(BYTE_ORDER_MARK) ? 1 : 0)));
  if (tree === undefined) return undefined;
  if (!isCollection(tree)) {
    return { label: "Text", formats: ["text", "json", "hex"], text, documents: [tree] };
  }
  const label = kubernetesLabel(tree);
  const formats: Format[] = label === undefined ? ["json", "yaml"] : ["yaml", "json"];
  return { label: label ?? "JSON", formats: [...formats, "text", "hex"], text, documents: [tree] };
}

function readYaml(text: string): Content | undefined {
  // Damaged JSON is often valid flow-style YAML, but nobody meant it as such.
  if (/^\s*[[{]/.test(text)) return undefined;
  const documents = attempt(() => parseYaml(text)) ?? [];
  if (documents.length === 0 || !documents.every(isCollection)) return undefined;
  const label = documents.length === 1 ? kubernetesLabel(documents[0]) : undefined;
  return { label: label ?? "YAML", formats: ["yaml", "text", "hex"], text, documents };
}

function readText(bytes: Uint8Array): Content {
  const text = exactText(bytes);
  if (text === undefined) return { label: "Binary", formats: ["hex"] };
  if (text === "") return { label: "Empty", formats: ["text", "hex"], text };
  if (text.includes("\0")) return { label: "Binary", formats: ["hex", "text"], text };
  return readJson(text) ?? readYaml(text) ?? { label: "Text", formats: ["text", "hex"], text };
}

function renderDocuments(documents: readonly Tree[], asJson: boolean): string {
  return asJson ? documents.map(printJson).join("\n") : documents.map(printYaml).join("---\n");
}

function renderRevealed(content: Content, bytes: Uint8Array, format: Format): string {
  const { formats, text = "", documents = [] } = content;
  if (format === "hex" || !formats.includes(format)) return hexDump(bytes);
  if (format === "text" || !formats.includes("json")) return text;
  const mark = text.startsWith(BYTE_ORDER_MARK) ? BYTE_ORDER_MARK : "";
  return mark + renderDocuments(documents, format === "json");
}

/** Returns how to render the value while it is masked, or undefined if it holds no Secret. */
function maskedRenderer(
  content: Content,
  key: Uint8Array,
  bytes: Uint8Array,
): ((format: Format) => string) | undefined {
  const { documents = [], formats } = content;
  const masked = maskSecrets(documents);
  if (masked !== undefined) {
    const asJson = (format: Format) => format !== "yaml" && formats.includes("json");
    return (format) => (format === "hex" ? HIDDEN : renderDocuments(masked, asJson(format)));
  }
  if (bytes.length === 0 || objectType(documents[0]) !== undefined) return undefined;
  const isSuspect = isSecretKey(key) || (documents.length === 0 && resemblesSecret(bytes));
  return isSuspect ? () => HIDDEN : undefined;
}

async function read(bytes: Uint8Array, loadSchema: () => Promise<unknown>): Promise<Content> {
  if (isProtobuf(bytes)) return readProtobuf(bytes, loadSchema);
  return isCbor(bytes) ? readCbor(bytes) : readText(bytes);
}

/** Returns true if the value must not be shown as it is. Unlike inspectValue, it needs no schema. */
export async function mayBeSecret(key: Uint8Array, bytes: Uint8Array): Promise<boolean> {
  return (await inspectValue(key, bytes, () => Promise.reject(new Error("no schema")))).secret;
}

/**
 * Never rejects, and uses bounded time and memory for any bytes. `loadSchema` returns the parsed
 * kubernetes/schema.json, and is called only for a Kubernetes object in protobuf.
 */
export async function inspectValue(
  key: Uint8Array,
  bytes: Uint8Array,
  loadSchema: () => Promise<unknown>,
): Promise<Value> {
  const provider = encryptionProvider(bytes);
  const content: Content =
    provider === undefined
      ? await read(bytes, loadSchema)
      : { label: `Encrypted by Kubernetes (${provider})`, formats: ["hex"] };
  const renderMasked = provider === undefined ? maskedRenderer(content, key, bytes) : undefined;
  return {
    label: content.label,
    byteLength: bytes.length,
    formats: content.formats,
    secret: renderMasked !== undefined,
    note: content.note ?? "",
    render: (format, reveal) =>
      renderMasked && !reveal ? renderMasked(format) : renderRevealed(content, bytes, format),
  };
}
