/**
 * What the cluster tells its owner: explanations, findings and notifications.
 *
 * <p>Start with the package {@code explain}.
 */
@NullMarked
package io.skep.control.status;

import org.jspecify.annotations.NullMarked;
