/**
 * The one description of the {@code /skep/} API. Each area is a subpackage, with its routes in a class named
 * {@code *Routes} and a record for each request and response. The OpenAPI file and the reference are generated from
 * these and their Javadoc.
 *
 * <p>Start with {@link ApiRoute}, {@link RouteCall}, {@link ErrorCode} and {@link DockerErrors}.
 */
@NullMarked
package io.skep.apitypes;

import org.jspecify.annotations.NullMarked;
