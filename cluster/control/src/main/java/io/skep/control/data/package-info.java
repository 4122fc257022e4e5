/** Remembers which data each mount of a stack has used, and brings its tasks back to that data. */
@NullMarked
package io.skep.control.data;

import org.jspecify.annotations.NullMarked;
