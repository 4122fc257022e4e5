/**
 * The log broker: routes service and task logs from nodes to subscribers.
 *
 * <p>Start with {@link LogBroker}.
 */
@NullMarked
package io.skep.manager.logs;

import org.jspecify.annotations.NullMarked;
