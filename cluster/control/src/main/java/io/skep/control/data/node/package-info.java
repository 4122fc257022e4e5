/**
 * What the nodes have to do with volumes, and what they report.
 *
 * <p>It also finds the newest copy after a restore of the cluster state. Start with {@link VolumeOperations} and
 * {@link NewerCopies}.
 */
@NullMarked
package io.skep.control.data.node;

import org.jspecify.annotations.NullMarked;
