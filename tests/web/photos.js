// Photos with a location in every place that their formats offer, for the tests in privacy.rs. Bytes are characters here.

const PLACE = 'Trafalgar Square!';

const bytes = text => Uint8Array.from(text, character => character.charCodeAt(0));
const read = async blob => Array.from(new Uint8Array(await blob.arrayBuffer()), byte => String.fromCharCode(byte)).join('');
const big = (value, length = 4) => String.fromCharCode(...[24, 16, 8, 0].slice(-length).map(shift => (value >>> shift) & 255));
const little = (value, length) => [...big(value, length)].reverse().join('');

const segment = (marker, content) => `\xff${marker}${big(content.length + 2, 2)}${content}`;
const pngChunk = (name, content) => big(content.length) + name + content + big(0);
const webpChunk = (name, content) => name + little(content.length) + content + '\0'.repeat(content.length % 2);

/** EXIF data with a description and an orientation. It ends like a JPEG, as it would with a thumbnail. */
function exif(orientation, number) {
  const entry = (tag, type, count, value) => number(tag, 2) + number(type, 2) + number(count) + value;
  const entries = entry(0x10e, 2, PLACE.length, number(38)) + entry(0x112, 3, 1, `${number(orientation, 2)}\0\0`);
  return `${number === big ? 'MM' : 'II'}${number(42, 2)}${number(8)}${number(2, 2)}${entries}${number(0)}${PLACE}\xff\xd9`;
}

/** A picture of 32 by 16 pixels, as the browser encodes it. */
function plain(format) {
  const canvas = Object.assign(document.createElement('canvas'), { width: 32, height: 16 }), context = canvas.getContext('2d');
  context.fillStyle = '#c82a';
  context.fillRect(3, 2, 20, 9);
  return atob(canvas.toDataURL(`image/${format}`).split(',')[1]);
}

function photo(format, orientation = 6, number = big) {
  const picture = plain(format), tiff = exif(orientation, number);
  if (format === 'jpeg') {
    const others = [['\xe1', 'XMP'], ['\xe2', 'MPF\0'], ['\xed', 'Photoshop 3.0\0'], ['\xfe', '']];
    const metadata = segment('\xe1', `Exif\0\0${tiff}`) + others.map(([marker, name]) => segment(marker, name + PLACE)).join('');
    return `\xff\xd8${metadata}${picture.slice(2, -2)}${segment('\xfe', PLACE)}\xff\xd9${PLACE}\xff\xd9`;
  }
  if (format === 'png') {
    const texts = ['tEXt', 'zTXt', 'iTXt'].map(name => pngChunk(name, PLACE)).join('');
    return picture.slice(0, 33) + pngChunk('eXIf', tiff) + texts + picture.slice(33, -12) + texts + picture.slice(-12) + PLACE;
  }
  const flags = String.fromCharCode(picture.charCodeAt(20) | 12);
  const content = picture.slice(8, 20) + flags + picture.slice(21) + webpChunk('EXIF', tiff) + webpChunk('XMP ', PLACE);
  return webpChunk('RIFF', content) + PLACE;
}

async function prepared(content) {
  const { file, metadata } = await (await import('/photo.js')).prepare(new File([bytes(content)], 'photo.bin'));
  return { content: await read(file), metadata };
}

async function pixels(content) {
  const image = await createImageBitmap(new Blob([bytes(content)]));
  const context = new OffscreenCanvas(image.width, image.height).getContext('2d');
  context.drawImage(image, 0, 0);
  return `${image.width} ${context.getImageData(0, 0, image.width, image.height).data}`;
}

/** Returns what is wrong with the photos of a format once they are prepared, in every orientation and byte order. */
async function faults(format) {
  const found = [];
  for (const number of [big, little]) {
    for (let orientation = 1; orientation <= 8; orientation++) {
      const original = photo(format, orientation, number), { content } = await prepared(original);
      const checks = {
        location: !content.includes(PLACE),
        upright: orientation > 1 || content === plain(format),
        orientation: orientation === 1 || content.includes(`\x01\x12\0\x03${big(1)}${big(orientation, 2)}`),
        // The original PNG lacks the checksums that a decoder needs to read its orientation.
        pixels: format === 'png' ? await pixels(content) : (await pixels(content)) === (await pixels(original)),
      };
      found.push(...Object.keys(checks).filter(name => !checks[name]).map(name => `${name} ${orientation}`));
    }
  }
  return found;
}

/** Damages photos at random, and returns how many were cleaned all the same. */
async function mutate(seed, rounds) {
  const random = limit => Math.floor(((seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0) / 2 ** 32) * limit);
  const photos = ['jpeg', 'png', 'webp'].map(format => photo(format));
  let cleaned = 0;
  for (let round = 0; round < rounds; round++) {
    let input = photos[round % 3];
    for (let edits = 1 + random(3); edits > 0; edits--) {
      const at = random(random(2) ? input.length : 100), byte = big(random(256), 1);
      const [put, removed] = [[byte, 1], [byte, 0], ['', 1], ['\xff', 1], [big(0), 4], [big(-1), 4], ['', input.length]][random(7)];
      input = input.slice(0, at) + put + input.slice(at + removed);
    }
    const { content, metadata } = await prepared(input);
    const isRight = metadata === 'removed' ? (await prepared(content)).content === content : content === input;
    if (!isRight) throw new Error(`wrong result for ${btoa(input)}`);
    cleaned += metadata === 'removed';
  }
  return cleaned;
}

/** Hands a file to the page by `drop`, `paste` or `change`, which is the event of the button's chooser. */
function give(way, name, content) {
  const data = new DataTransfer(), chooser = document.querySelector('#chooser');
  data.items.add(new File([bytes(content)], name));
  if (way === 'drop') document.dispatchEvent(new DragEvent(way, { dataTransfer: data }));
  else if (way === 'paste') document.dispatchEvent(new ClipboardEvent(way, { clipboardData: data }));
  else Object.assign(chooser, { files: data.files }).dispatchEvent(new Event(way));
}

const stored = async id => read(await (await import('/api.js')).download(id, () => {}));

window.photos = { PLACE, faults, give, mutate, photo, plain, stored };
