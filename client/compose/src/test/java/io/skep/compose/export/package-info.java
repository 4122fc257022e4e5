@NullMarked
package io.skep.compose.export;

import org.jspecify.annotations.NullMarked;
