/** Sharp in a circle of 80 px on the densest screens. */
const SIDE_PX = 256;
/** The service's 24 KiB, in base64. */
const URL_LENGTH = 32_768;

/**
 * The middle square of a picture, upright and small, as a `data:` URL. A canvas keeps pixels only, so no metadata is left.
 * @param {Blob} file
 */
export async function squarePicture(file) {
  const picture = await createImageBitmap(file).catch(() => {
    throw Object.assign(new Error("this browser cannot read the file as a picture"), { name: "not_a_picture" });
  });
  const { width, height } = picture;
  const side = Math.min(width, height);
  // Firefox skips pixels when it shrinks by more than a half at once.
  let size = SIDE_PX * 2 ** Math.min(3, Math.max(0, Math.floor(Math.log2(side / SIDE_PX))));
  let canvas = drawn(picture, size, side, (width - side) / 2, (height - side) / 2);
  picture.close();
  for (; ; size /= 2) {
    const urls = size > SIDE_PX ? [] : [0.85, 0.6, 0.4].map((quality) => canvas.toDataURL("image/jpeg", quality));
    const fitting = urls.find((url) => url.length <= URL_LENGTH);
    if (fitting) return fitting;
    canvas = drawn(canvas, size / 2, size);
  }
}

/** Draws the square of that `side` at `left` and `top`. @param {CanvasImageSource} source @param {number} size @param {number} side */
function drawn(source, size, side, left = 0, top = 0) {
  const canvas = Object.assign(document.createElement("canvas"), { width: size, height: size });
  const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
  // Clear places would be black in a JPEG.
  pen.fillStyle = "white";
  pen.fillRect(0, 0, size, size);
  pen.imageSmoothingQuality = "high";
  pen.drawImage(source, left, top, side, side, 0, 0, size, size);
  return canvas;
}
