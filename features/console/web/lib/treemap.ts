// The squarified treemap layout of Bruls, Huizing and van Wijk.

export interface Rectangle {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

/** Returns the worst aspect ratio in a row of areas along a side of the given length. */
function worstRatio(row: readonly number[], side: number): number {
  const square = (sum(row) / side) ** 2;
  return Math.max(Math.max(...row) / square, square / Math.min(...row));
}

/** Returns the longest run of leading areas in which each one improves the row's shape. */
function nextRow(areas: readonly number[], side: number): number[] {
  let length = 1;
  const ratioOf = (count: number) => worstRatio(areas.slice(0, count), side);
  while (length < areas.length && ratioOf(length + 1) <= ratioOf(length)) length++;
  return areas.slice(0, length);
}

/** Divides `bounds` in proportion to `weights`, which must be positive and should descend. */
export function squarify(weights: readonly number[], bounds: Rectangle): Rectangle[] {
  let { x, y, width, height } = bounds;
  const scale = (width * height) / sum(weights);
  const areas = weights.map((weight) => weight * scale);
  const tiles: Rectangle[] = [];
  while (areas.length > 0) {
    const isColumn = width >= height;
    const side = isColumn ? height : width;
    const row = nextRow(areas, side);
    const thickness = sum(row) / side;
    let offset = 0;
    for (const area of areas.splice(0, row.length)) {
      const length = area / thickness;
      tiles.push(
        isColumn
          ? { x, y: y + offset, width: thickness, height: length }
          : { x: x + offset, y, width: length, height: thickness },
      );
      offset += length;
    }
    if (isColumn) [x, width] = [x + thickness, width - thickness];
    else [y, height] = [y + thickness, height - thickness];
  }
  return tiles;
}
