/** Builds, registries and the distribution of images. */
@NullMarked
package io.skep.e2e.image;

import org.jspecify.annotations.NullMarked;
