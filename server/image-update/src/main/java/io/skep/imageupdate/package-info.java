/** Checks registries for newer images. */
@NullMarked
package io.skep.imageupdate;

import org.jspecify.annotations.NullMarked;
