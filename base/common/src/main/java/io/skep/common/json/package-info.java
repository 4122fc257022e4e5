/**
 * Reads JSON of any shape.
 *
 * <p>Start with {@link JsonView}.
 */
@NullMarked
package io.skep.common.json;

import org.jspecify.annotations.NullMarked;
