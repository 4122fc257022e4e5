/** Renames of volumes. */
@NullMarked
package io.skep.control.volume.rename;

import org.jspecify.annotations.NullMarked;
