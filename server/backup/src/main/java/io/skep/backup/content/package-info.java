/** Judges the snapshots of volumes by what they hold. */
@NullMarked
package io.skep.backup.content;

import org.jspecify.annotations.NullMarked;
