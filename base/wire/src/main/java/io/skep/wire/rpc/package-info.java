/**
 * Support for calls to the generated services.
 *
 * <p>It releases the unread messages of canceled gRPC streams. Start with {@link EagerParsingInterceptor}.
 */
@NullMarked
package io.skep.wire.rpc;

import org.jspecify.annotations.NullMarked;
