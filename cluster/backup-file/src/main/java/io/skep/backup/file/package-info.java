/** The format of a backup of the cluster state. */
@NullMarked
package io.skep.backup.file;

import org.jspecify.annotations.NullMarked;
