@NullMarked
package io.skep.compose;

import org.jspecify.annotations.NullMarked;
