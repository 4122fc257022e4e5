/**
 * Raises node conditions for the power supply, cooling and disks, from the kernel's files.
 *
 * <p>Start with {@link HardwareMonitor}, {@link DiskHealth} and {@link FileSystemHealth}.
 */
@NullMarked
package io.skep.daemon.hardware;

import org.jspecify.annotations.NullMarked;
