/**
 * Names and references of stored objects, for the control plane and for readers of backups.
 *
 * <p>Start with {@link DisplayFormat} and {@link StackFileTree}.
 */
@NullMarked
package io.skep.store.view;

import org.jspecify.annotations.NullMarked;
