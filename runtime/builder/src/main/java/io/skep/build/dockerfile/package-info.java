/** The language of Dockerfiles: text in, instructions out. No input or output, and nothing of engines or images. */
@NullMarked
package io.skep.build.dockerfile;

import org.jspecify.annotations.NullMarked;
