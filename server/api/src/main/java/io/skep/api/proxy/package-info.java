/**
 * The endpoints of the HTTPS proxy and its certificates.
 *
 * <p>Start with {@link ProxyEndpoints}.
 */
@NullMarked
package io.skep.api.proxy;

import org.jspecify.annotations.NullMarked;
