// Batches state changes into at most one redraw per frame. A hidden page has no frames, so it neither draws nor polls.

/** @type {Set<() => void>} */
const listeners = new Set();
let scheduled = false;

/**
 * @param {() => void} listener
 * @returns {() => void} removes the listener
 */
export function onRedraw(listener) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export function redraw() {
  if (!scheduled) {
    scheduled = true;
    requestAnimationFrame(() => {
      scheduled = false;
      listeners.forEach((listener) => listener());
    });
  }
}

/** @param {number} millis */
export const delay = (millis) => new Promise((resolve) => { setTimeout(resolve, millis); });
