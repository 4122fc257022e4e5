@NullMarked
package io.skep.compose.edit;

import org.jspecify.annotations.NullMarked;
