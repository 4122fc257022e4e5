/**
 * Plans and runs the moves that even out tasks, and previews drains.
 *
 * <p>Start with {@link RebalancePlanner}, {@link Rebalancer} and {@link DrainPreviewer}.
 */
@NullMarked
package io.skep.control.service.balance;

import org.jspecify.annotations.NullMarked;
