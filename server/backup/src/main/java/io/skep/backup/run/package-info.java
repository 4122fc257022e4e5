/** Backups to the restic repository, by schedule and on demand. */
@NullMarked
package io.skep.backup.run;

import org.jspecify.annotations.NullMarked;
