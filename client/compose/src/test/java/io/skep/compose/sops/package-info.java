@NullMarked
package io.skep.compose.sops;

import org.jspecify.annotations.NullMarked;
