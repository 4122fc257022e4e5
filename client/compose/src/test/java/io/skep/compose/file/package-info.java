@NullMarked
package io.skep.compose.file;

import org.jspecify.annotations.NullMarked;
