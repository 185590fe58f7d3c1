// Finds and masks Kubernetes Secrets. Masking keeps only the fields that are known to be harmless.
// It hides the values of all annotations, because deployment tools copy the data into annotations
// of their own, sometimes compressed or from an earlier version of the Secret.

import { lenientText } from "../values/bytes";
import { type Entry, Mapping, type Tree } from "../values/tree";
import { isUnknownField } from "./unknown_fields";

/** Replaces every hidden value, whatever its length. */
const MASK = "••••••••";

const PUBLIC_FIELDS = ["apiVersion", "kind", "type", "immutable"];
const PUBLIC_METADATA = [
  "name",
  "generateName",
  "namespace",
  "selfLink",
  "uid",
  "resourceVersion",
  "generation",
  "creationTimestamp",
  "deletionTimestamp",
  "deletionGracePeriodSeconds",
  "labels",
  "ownerReferences",
  "finalizers",
  "managedFields",
];

// The type of a Secret in protobuf, and its kind in CBOR.
const BINARY_MARKERS = ["\x0a\x02v1\x12\x06Secret", "kind\x46Secret", "kind\x66Secret"];
const TEXT_KIND = /\bkind["']?\s*:\s*["']?Secret\b/;
const TEXT_DATA = /\b(?:data|stringData)["']?\s*:/;

function mapValues(tree: Tree, convert: (entry: Entry) => Tree): Tree {
  if (!(tree instanceof Mapping)) return MASK;
  return new Mapping(tree.entries.map((entry) => [entry[0], convert(entry)]));
}

function maskValues(tree: Tree): Tree {
  return mapValues(tree, () => MASK);
}

function maskUnknownFields(tree: Tree): Tree {
  if (Array.isArray(tree)) return tree.map(maskUnknownFields);
  if (!(tree instanceof Mapping)) return tree;
  return mapValues(tree, ([key, value]) => (isUnknownField(key) ? MASK : maskUnknownFields(value)));
}

function maskMetadata([key, value]: Entry): Tree {
  if (key === "annotations") return maskValues(value);
  return PUBLIC_METADATA.includes(key) ? maskUnknownFields(value) : MASK;
}

function maskField([key, value]: Entry): Tree {
  if (key === "data" || key === "stringData") return maskValues(value);
  if (key === "metadata") return mapValues(value, maskMetadata);
  return PUBLIC_FIELDS.includes(key) ? value : MASK;
}

/** The annotations of an object that embeds a Secret can repeat the data too. */
function maskOwnerAnnotations([key, value]: Entry): Tree {
  if (key !== "metadata" || !(value instanceof Mapping)) return value;
  return mapValues(value, ([name, field]) => (name === "annotations" ? maskValues(field) : field));
}

/** Checks every entry, since the API server lets the last of several duplicate keys win. */
function hasKind(object: Mapping, kind: string): boolean {
  return object.entries.some(([key, value]) => key === "kind" && value === kind);
}

/** Distinguishes a Secret from a reference to one, which has the same kind but none of these. */
function hasContent(object: Mapping): boolean {
  return ["data", "stringData", "metadata"].some((key) => object.get(key) !== undefined);
}

/** Returns `tree` itself if it contains no Secret. */
function mask(tree: Tree): Tree {
  if (Array.isArray(tree)) {
    const items = tree.map(mask);
    return items.some((item, index) => item !== tree[index]) ? items : tree;
  }
  if (!(tree instanceof Mapping)) return tree;
  if (hasKind(tree, "Secret") && hasContent(tree)) return mapValues(tree, maskField);
  const isList = hasKind(tree, "SecretList"); // Its items have no kind.
  const entries = tree.entries.map(([key, value]): Entry => {
    const isItems = isList && key === "items" && Array.isArray(value);
    return [key, isItems ? value.map((item) => mapValues(item, maskField)) : mask(value)];
  });
  const changed = entries.some(([, value], index) => value !== tree.entries[index]?.[1]);
  return changed ? mapValues(new Mapping(entries), maskOwnerAnnotations) : tree;
}

/** Masks the Secrets at any depth of the documents. Returns undefined if there are none. */
export function maskSecrets(documents: readonly Tree[]): Tree[] | undefined {
  const masked = documents.map(mask);
  return masked.some((tree, index) => tree !== documents[index]) ? masked : undefined;
}

/** Returns whether the API server could store a Secret under this key, with any --etcd-prefix. */
export function isSecretKey(key: Uint8Array): boolean {
  return /(?:^|\/)secrets\//.test(lenientText(key));
}

/** Returns whether bytes that could not be decoded as an object may be a damaged Secret. */
export function resemblesSecret(bytes: Uint8Array): boolean {
  const text = lenientText(bytes);
  if (BINARY_MARKERS.some((marker) => text.includes(marker))) return true;
  return TEXT_KIND.test(text) && TEXT_DATA.test(text);
}
