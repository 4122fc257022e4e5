/** Backups of the cluster state, and the state of a cluster that is restored from one. */
@NullMarked
package io.skep.backup.state;

import org.jspecify.annotations.NullMarked;
