/**
 * Mappers between cluster or engine objects and the JSON of the Docker Engine API.
 *
 * <p>Start with {@link ServiceJson}, {@link TaskJson} and {@link RecordJson}.
 */
@NullMarked
package io.skep.api.json;

import org.jspecify.annotations.NullMarked;
