/**
 * Turns a task into a container: its create request, and its secrets, certificates, shipped files and volumes.
 *
 * <p>Start with {@link TaskContainer}.
 */
@NullMarked
package io.skep.task.container;

import org.jspecify.annotations.NullMarked;
