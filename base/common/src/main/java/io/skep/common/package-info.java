/** The small words that containers, images and networks share. */
@NullMarked
package io.skep.common;

import org.jspecify.annotations.NullMarked;
