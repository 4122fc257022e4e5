/**
 * Periodic copies: the two sides of a pass, and the installation of a standby's copy.
 *
 * <p>Start with {@link PeriodicWorkers} and {@link CopyInstaller}.
 */
@NullMarked
package io.skep.task.data.periodic;

import org.jspecify.annotations.NullMarked;
