@NullMarked
package io.skep.compose.spec;

import org.jspecify.annotations.NullMarked;
