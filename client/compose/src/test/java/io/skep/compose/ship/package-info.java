@NullMarked
package io.skep.compose.ship;

import org.jspecify.annotations.NullMarked;
