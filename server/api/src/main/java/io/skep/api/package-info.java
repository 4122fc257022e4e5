/**
 * The Docker Engine HTTP API server: listeners, connections, TLS and route assembly.
 *
 * <p>Start with {@link ApiServer}, {@link HttpConnection}, {@link Routes} and {@link NodeCallHandler}.
 */
@NullMarked
package io.skep.api;

import org.jspecify.annotations.NullMarked;
