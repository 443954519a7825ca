// Photos lose their metadata before they are sent. Only the container is edited, so every pixel stays as it is.
//
// Each format has a list of the parts to keep, because a location can hide in any other part.

/** @typedef {Uint8Array<ArrayBuffer>} Bytes */
/** @typedef {{ file: File, metadata?: 'removed' | 'kept' }} Prepared Other files than photos and videos have no `metadata`. */

/** The most parts of one picture. 100 MiB of PNG have about 13,000, and each part costs memory. */
const MAX_PARTS = 200_000;

/** The chunks for pixels, colour, transparency and animation. */
const PNG_CHUNKS = /IHDR|PLTE|IDAT|IEND|tRNS|cHRM|gAMA|iCCP|sBIT|sRGB|cICP|mDCV|cLLI|bKGD|pHYs|acTL|fcTL|fdAT/;
const WEBP_CHUNKS = /VP8[ LX]|ALPH|ANIM|ANMF|ICCP/;

/** The first bytes of photos and videos that are not edited: HEIC, AVIF, MP4, QuickTime, TIFF, raw, JPEG XL, Matroska and AVI. */
// eslint-disable-next-line no-control-regex
const UNEDITED = /^([^]{4}(ftyp|moov|mdat|wide|JXL )|II[*+U]\0|MM\0[*+]|IIR[OS]|FUJIFILM|\x1aE\xdf\xa3|RIFF[^]{4}AVI )/;

/** A picture whose structure is not as its format says. */
class Damaged extends Error {}

/**
 * Returns some bytes as one character each, or fewer at the end.
 * @param {Bytes} bytes
 */
const text = (bytes, at = 0, length = 16) => String.fromCharCode(...bytes.subarray(at, at + length));

/** @param {string} characters */
const binary = characters => Uint8Array.from(characters, character => character.charCodeAt(0));

/**
 * @param {Bytes} bytes
 * @param {number} at
 * @param {number} length
 */
function cut(bytes, at, length) {
  if (at + length > bytes.length) throw new Damaged();
  return bytes.subarray(at, at + length);
}

/**
 * @param {Bytes} bytes
 * @param {number} at
 * @param {number} length
 */
function number(bytes, at, length, isLittleEndian = false) {
  const digits = cut(bytes, at, length);
  return (isLittleEndian ? digits.slice().reverse() : digits).reduce((sum, digit) => sum * 256 + digit, 0);
}

/**
 * Returns a number as four characters.
 * @param {number} value
 */
const word = (value, isLittleEndian = false) =>
  String.fromCharCode(...(isLittleEndian ? [0, 8, 16, 24] : [24, 16, 8, 0]).map(shift => (value >>> shift) & 0xff));

/**
 * Returns EXIF data with nothing but the orientation, or '' if the picture is upright or does not say.
 * @param {Bytes} exif
 */
function orientation(exif) {
  const tiff = exif.subarray(text(exif, 0, 5) === 'Exif\0' ? 6 : 0);
  if (tiff.length < 8) return '';
  /** @type {(at: number, length: number) => number} */
  const read = (at, length) => (at + length > tiff.length ? 0 : number(tiff, at, length, text(tiff, 0, 2) === 'II'));
  const directory = read(4, 4);
  for (let left = read(directory, 2), at = directory + 2; left > 0 && at < tiff.length; left--, at += 12) {
    const value = read(at, 2) === 0x112 ? read(at + 8, 2) : 0;
    if (value >= 2 && value <= 8) return `MM\0*${word(8)}\0\x01\x01\x12\0\x03${word(1)}${word(value << 16)}${word(0)}`;
  }
  return '';
}

/**
 * Returns the place of the first marker behind the compressed pixels of a JPEG.
 * @param {Bytes} bytes
 * @param {number} at
 */
function endOfScan(bytes, at) {
  // A zero or a restart marker behind 0xff belongs to the pixels.
  for (; (at = bytes.indexOf(0xff, at)) >= 0; at++) {
    if (bytes[at + 1] !== 0 && bytes[at + 1] !== 0xff && (bytes[at + 1] & 0xf8) !== 0xd0) return at;
  }
  throw new Damaged();
}

/**
 * Ends with the first picture: phones append videos and further pictures, which have locations of their own.
 * @param {Bytes} bytes
 * @returns {Generator<Bytes>}
 */
function* jpeg(bytes) {
  yield cut(bytes, 0, 2);
  for (let at = 2; ;) {
    while (bytes[at] === 0xff && bytes[at + 1] === 0xff) at++;
    const marker = number(bytes, at, 2);
    if (marker === 0xffd9) return yield cut(bytes, at, 2);
    const segment = cut(bytes, at, 2 + number(bytes, at + 2, 2)), name = text(segment, 4);
    if (marker < 0xffc0 || (marker >= 0xffd0 && marker <= 0xffd8) || segment.length < 4) throw new Damaged();
    const end = marker === 0xffda ? endOfScan(bytes, at + segment.length) : at + segment.length;
    const isColour = (marker === 0xffe2 && name.startsWith('ICC_PROFILE\0')) || (marker === 0xffee && name.startsWith('Adobe'));
    const exif = marker === 0xffe1 && name.startsWith('Exif\0') && orientation(segment.subarray(4));
    if (marker < 0xffe0 || isColour) yield bytes.subarray(at, end);
    if (exif) yield binary(`\xff\xe1\0\x22Exif\0\0${exif}`);
    // A thumbnail may show what was cropped away.
    if (marker === 0xffe0 && /^JFIF\0[^]{9}/.test(name)) yield binary(`\xff\xe0\0\x10${name.slice(0, 12)}\0\0`);
    at = end;
  }
}

/** @param {string} characters */
function crc32(characters) {
  let sum = -1;
  for (const byte of binary(characters)) {
    sum ^= byte;
    for (let bit = 0; bit < 8; bit++) sum = (sum >>> 1) ^ (sum & 1 ? 0xedb88320 : 0);
  }
  return ~sum;
}

/**
 * @param {Bytes} bytes
 * @returns {Generator<Bytes>}
 */
function* png(bytes) {
  yield cut(bytes, 0, 8);
  for (let at = 8, name = ''; name !== 'IEND';) {
    const chunk = cut(bytes, at, 12 + number(bytes, at, 4));
    name = text(chunk, 4, 4);
    const exif = name === 'eXIf' && orientation(chunk.subarray(8, -4));
    if (PNG_CHUNKS.test(name)) yield chunk;
    // A capital letter marks a chunk without which the picture cannot be shown.
    else if (!/^[a-z]/.test(name)) throw new Damaged();
    if (exif) yield binary(word(exif.length) + name + exif + word(crc32(name + exif)));
    at += chunk.length;
  }
}

/**
 * @param {Bytes} bytes
 * @returns {Generator<Bytes>}
 */
function* webp(bytes) {
  const riff = cut(bytes, 0, 8 + number(bytes, 4, 4, true)), isExtended = text(riff, 12, 4) === 'VP8X';
  // The size and the flags in this copy are set once the rest is known.
  const head = cut(riff, 0, isExtended ? 30 : 12).slice();
  if (isExtended ? number(head, 16, 4, true) !== 10 : text(riff, 12, 3) !== 'VP8') throw new Damaged();
  let size = head.length, hasExif = false;
  yield head;
  for (let at = head.length; at < riff.length;) {
    const length = number(riff, at + 4, 4, true), chunk = cut(riff, at, 8 + length + (length % 2)), name = text(chunk, 0, 4);
    const exif = isExtended && name === 'EXIF' && orientation(chunk.subarray(8));
    const part = exif ? binary(name + word(exif.length, true) + exif) : WEBP_CHUNKS.test(name) && chunk;
    if (part) yield part;
    size += part ? part.length : 0;
    hasExif ||= Boolean(exif);
    at += chunk.length;
  }
  head.set(binary(word(size - 8, true)), 4);
  // The flag 8 announces EXIF, and 4 XMP.
  if (isExtended) head[20] = (head[20] & ~12) | (hasExif ? 8 : 0);
}

/** @type {[RegExp, (bytes: Bytes) => Iterable<Bytes>][]} */
const FORMATS = [[/^\xff\xd8\xff/, jpeg], [/^\x89PNG/, png], [/^RIFF[^]{4}WEBP/, webp]];

/**
 * Returns the file to send in the place of this one, and what became of its metadata. Fails only if it cannot be read.
 * @param {File} file
 * @returns {Promise<Prepared>}
 */
export async function prepare(file) {
  const start = text(new Uint8Array(await file.slice(0, 16).arrayBuffer()));
  const strip = FORMATS.find(([signature]) => signature.test(start))?.[1];
  if (!strip) return UNEDITED.test(start) || /^(video|image)\/(?!gif|svg)/.test(file.type) ? { file, metadata: 'kept' } : { file };
  const bytes = new Uint8Array(await file.arrayBuffer()), parts = [];
  try {
    for (const part of strip(bytes)) if (parts.push(part) > MAX_PARTS) throw new Damaged();
  } catch (error) {
    if (error instanceof Damaged) return { file, metadata: 'kept' };
    throw error;
  }
  return { file: new File(parts, file.name, { type: file.type }), metadata: 'removed' };
}
