/**
 * Volumes and host paths, and the operations on them.
 *
 * <p>The package {@code mount} says what a mount holds, {@link DataUsers} who uses that data, and {@code activity}
 * whether an operation may begin. {@code volume} has the records, which {@code pin} creates. {@code backup},
 * {@code move}, {@code rename} and {@code replica} are the operations.
 */
@NullMarked
package io.skep.control.data;

import org.jspecify.annotations.NullMarked;
