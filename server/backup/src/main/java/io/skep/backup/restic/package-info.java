/** Runs the restic command against the backup repository. */
@NullMarked
package io.skep.backup.restic;

import org.jspecify.annotations.NullMarked;
