/**
 * HTTP building blocks of the API: routing, requests, responses, JSON input and output, and error mapping.
 *
 * <p>Start with {@link Router}, {@link Call}, {@link TypedCall}, {@link Reply} and {@link ErrorMapper}.
 */
@NullMarked
package io.skep.api.http;

import org.jspecify.annotations.NullMarked;
