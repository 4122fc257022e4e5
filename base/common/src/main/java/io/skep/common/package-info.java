/** Small types shared by several modules: errors, events, node conditions, digests, JSON parsing and templates. */
@NullMarked
package io.skep.common;

import org.jspecify.annotations.NullMarked;
