/** Has standbys confirm that they could take over, and predicts what the loss of a node does to each app. */
@NullMarked
package io.skep.control.verdict;

import org.jspecify.annotations.NullMarked;
