// Repeatable random input for property tests.

export class Random {
  #state;

  constructor(seed) {
    this.#state = Math.imul(seed + 1, 0x9e3779b1);
  }

  // Returns an integer from 0 to `bound` - 1.
  below(bound) {
    this.#state = (Math.imul(this.#state, 1664525) + 1013904223) >>> 0;
    return Math.floor((this.#state / 2 ** 32) * bound);
  }

  pick(choices) {
    return choices[this.below(choices.length)];
  }

  // Returns up to `maxLength` results of `make`.
  list(maxLength, make) {
    return Array.from({ length: this.below(maxLength + 1) }, make);
  }

  string(alphabet, maxLength) {
    return this.list(maxLength, () => this.pick(alphabet)).join("");
  }
}

export const seeds = (count) => Array.from({ length: count }, (_, seed) => new Random(seed));
