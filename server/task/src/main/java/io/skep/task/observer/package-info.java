/**
 * Checks, repairs and reports the reachability of running tasks, and reports the mounts that take no writes.
 *
 * <p>Start with {@link TaskObserver}, {@link TaskCheck} and {@link StorageWatch}.
 */
@NullMarked
package io.skep.task.observer;

import org.jspecify.annotations.NullMarked;
