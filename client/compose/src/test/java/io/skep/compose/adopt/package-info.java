@NullMarked
package io.skep.compose.adopt;

import org.jspecify.annotations.NullMarked;
