/**
 * Image references, version tags, media types and architectures.
 *
 * <p>Start with {@link ReferenceGrammar} and {@link VersionTag}.
 */
@NullMarked
package io.skep.common.image;

import org.jspecify.annotations.NullMarked;
