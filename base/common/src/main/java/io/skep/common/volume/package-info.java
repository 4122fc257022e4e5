/**
 * Labels, names, messages and times of volumes that the nodes, the managers and the client agree on.
 *
 * <p>Start with {@link MountLabels}.
 */
@NullMarked
package io.skep.common.volume;

import org.jspecify.annotations.NullMarked;
