/** {@code skep backup}: backups and the restore of a cluster. */
@NullMarked
package io.skep.cli.backup;

import org.jspecify.annotations.NullMarked;
