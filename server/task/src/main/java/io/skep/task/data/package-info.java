/**
 * This node's part in the operations on volumes and host paths. Most kinds of operation have a subpackage.
 *
 * <p>Start with {@link EngineVolumeOperator}.
 */
@NullMarked
package io.skep.task.data;

import org.jspecify.annotations.NullMarked;
