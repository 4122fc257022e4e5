/** Pinned volumes: their records, and the rules that keep tasks on the node that has their data. */
@NullMarked
package io.skep.control.volume;

import org.jspecify.annotations.NullMarked;
