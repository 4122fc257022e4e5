@NullMarked
package io.skep.compose.deploy;

import org.jspecify.annotations.NullMarked;
