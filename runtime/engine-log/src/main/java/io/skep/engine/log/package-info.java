/**
 * Container log drivers.
 *
 * <ul>
 *   <li>{@link LogDrivers}, {@link JsonFileLog}, {@link ForwardedLog}: log drivers.
 *   <li>{@link TaskLogs}, {@link LogArchive}, {@link LogSearch}, {@link CrashLoops}: the logs of removed tasks; a
 *       node's side of {@code skep logs}.
 * </ul>
 */
@NullMarked
package io.skep.engine.log;

import org.jspecify.annotations.NullMarked;
