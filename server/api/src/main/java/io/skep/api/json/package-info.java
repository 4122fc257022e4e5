/** Mappers between cluster or engine objects and the JSON of the Docker Engine API. */
@NullMarked
package io.skep.api.json;

import org.jspecify.annotations.NullMarked;
