/**
 * Exports, compares and deploys stacks for the dashboard's editor.
 *
 * <p>Start with {@link ComposeHandler}.
 */
@NullMarked
package io.skep.dashboard.stack;

import org.jspecify.annotations.NullMarked;
