#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
r"""Makes meanings.bin, the vectors of 64,000 English words that meaning.c reads.

It needs word vectors and word frequencies from conda-forge, and WordNet from Debian:

    apt-get install wordnet-base
    micromamba create -p FOLDER -c conda-forge \
        spacy-model-en_core_web_lg=3.8.0 spacy-lookups-data=1.0.5 click
    FOLDER/bin/python addons/search/node/meanings.py /usr/share/wordnet \
        addons/search/node/meanings.bin

A text's vector is the sum of its words' vectors, in which frequent words are short (SIF: Arora,
Liang and Ma, 2017). No question or tool of the benchmark is used.
"""

import collections
import gzip
import importlib.util
import json
import pathlib
import re
import sys

import numpy
import spacy

WORDS = 64000
PRECISE = 14000  # number of the most frequent words that get a second entry, for more precision
DIMENSIONS = 288
FREQUENT = 2e-3  # word frequency at which a word's vector is halved; frequent words count less
COMMON = 3  # number of principal directions to remove, because all texts are alike along them
NEIGHBOURS = 10  # number of most similar words towards which a word's vector is moved
PULL = 1.5  # weight of the neighbours' mean vector, where the word's own vector has the weight 1
NAME_WEIGHT = 0.7  # weight of a word that is mostly capitalised: "Kai" says little about a peer
# Each entry has an English ending, what the dictionary form has instead, and its parts of speech.
ENDINGS = [("", "", "1234"), ("s", "", "12"), ("es", "", "12"), ("ies", "y", "12"), ("ed", "", "2"),
           ("ed", "e", "2"), ("ied", "y", "2"), ("ing", "", "2"), ("ing", "e", "2")]
SPLITTER = pathlib.Path(__file__).with_name("words.c")  # has the list of stop words


def stop_words():
    found = re.search(r"empty_words\[\] = {(.*?)}", SPLITTER.read_text(encoding="ascii"), re.DOTALL)
    return set(re.findall(r'"(\w+)"', found[1]))


def frequent_words(vocabulary):
    """Returns the most frequent words that have a vector, each in its most frequent spelling, and
    their shares of all words."""
    folder = pathlib.Path(importlib.util.find_spec("spacy_lookups_data").origin).parent
    with gzip.open(folder / "data/en_lexeme_prob.json.gz", "rt", encoding="utf-8") as file:
        logs = json.load(file)
    shares, spellings, skipped = collections.Counter(), {}, stop_words()
    for word in sorted(logs, key=lambda word: (-logs[word], word)):
        shares[word.lower()] += numpy.exp(logs[word])  # "PDF" and "pdf" are one word
        if (re.fullmatch("[A-Za-z0-9]{2,24}", word) and word.lower() not in skipped
                and vocabulary.has_vector(word)):
            spellings.setdefault(word_hash(word), word)  # of words with one hash, the first stays
    known = sorted(spellings.values(), key=lambda word: (-shares[word.lower()], word))[:WORDS]
    return known, numpy.array([shares[word.lower()] for word in known])


def noun_shares(words, wordnet):
    """Returns how often each word is a noun, from 0 to 1. A word that WordNet lacks is a noun."""
    uses = collections.Counter()  # WordNet numbers the parts of speech; 5 is a kind of adjective
    for part, name in zip("1234", ["noun", "verb", "adj", "adv"]):
        for line in (wordnet / f"index.{name}").read_text(encoding="ascii").splitlines():
            uses[line.split(" ")[0], part] = 1
    for line in (wordnet / "cntlist.rev").read_text(encoding="ascii").splitlines():
        word, part, count = re.fullmatch(r"(.*)%(\d).* (\d+)", line).groups()
        uses[word, part.replace("5", "3")] += int(count)

    def noun_share(word):
        forms = {(word.removesuffix(ending) + instead, part)
                 for ending, instead, parts in ENDINGS if word.endswith(ending) for part in parts}
        total = sum(uses[form] for form in forms)
        return sum(uses[form] for form in forms if form[1] == "1") / total if total else 1

    return numpy.array([noun_share(word.lower()) for word in words])


def principal(vectors):
    """Returns the principal directions of the vectors as columns, the strongest first."""
    return numpy.linalg.eigh(vectors.T @ vectors)[1][:, ::-1]


def unit(vectors):
    return vectors / (numpy.linalg.norm(vectors, axis=-1, keepdims=True) + 1e-9)


def evened(vectors):
    """Keeps the strongest dimensions, shrinks those that would outweigh the others, and mixes them.

    All dimensions then matter equally, so that 2 bits for each lose little.
    """
    strengths, directions = numpy.linalg.eigh(vectors.T @ vectors)
    kept = directions[:, -DIMENSIONS:] / strengths[-DIMENSIONS:] ** 0.45
    chance = numpy.random.default_rng(1).normal(size=(DIMENSIONS, DIMENSIONS))
    return vectors @ kept @ numpy.linalg.qr(chance)[0]


def smoothed(directions):
    """Moves each direction towards its nearest neighbours, which share its topic but not its
    accidents."""
    means = []
    for some in numpy.array_split(directions, 100):
        nearest = numpy.argpartition(-some @ directions.T, NEIGHBOURS)[:, :NEIGHBOURS]
        means.append(directions[nearest].mean(axis=1))
    return unit(directions + PULL * numpy.concatenate(means))


def word_hash(word):
    """Returns the FNV-1a hash of the word."""
    value = 2166136261
    for byte in word.lower().encode():
        value = (value ^ byte) * 16777619 % 2**32
    return value.to_bytes(4, "big")


def rounded(vectors):
    """Rounds each vector to a whole scale, and for each dimension a step from 0 to 3."""
    scales = numpy.linalg.norm(vectors, axis=1).round().clip(1, 255).astype(int)
    return scales, numpy.floor(unit(vectors) * numpy.sqrt(DIMENSIONS)).clip(-2, 1).astype(int) + 2


def entries(words, vectors):
    """Yields the hash and struct word_vector of meaning.c for each word. For frequent words it
    yields a second entry, with what the first has lost by rounding."""
    vectors = vectors * 255 / numpy.linalg.norm(vectors, axis=1).max()
    for count in WORDS, PRECISE:
        scales, steps = rounded(vectors[:count])
        for word, scale, step in zip(words, scales, steps):
            yield word_hash(word), bytes([scale, *step.reshape(-1, 4) @ [1, 4, 16, 64]])
        vectors = vectors[:count] - scales[:, None] * (steps - 1.5) / numpy.sqrt(DIMENSIONS)


def main():
    wordnet, output = map(pathlib.Path, sys.argv[1:])
    vocabulary = spacy.load("en_core_web_lg").vocab
    words, shares = frequent_words(vocabulary)
    original = numpy.array([vocabulary.get_vector(word) for word in words], dtype=float)
    vectors = unit(original)
    vectors -= shares / shares.sum() @ vectors
    common = principal(vectors * numpy.sqrt(shares)[:, None])[:, :COMMON]
    vectors -= vectors @ common @ common.T
    vectors = evened(vectors * (FREQUENT / (FREQUENT + shares))[:, None])
    weights = numpy.linalg.norm(vectors, axis=1)
    # A word that belongs to one topic has a long original vector, and so counts more.
    weights *= numpy.linalg.norm(original, axis=1) ** 2
    # A noun counts twice, because nouns say most about the topic of a text.
    weights *= 1 + noun_shares(words, wordnet)
    weights *= [NAME_WEIGHT if word.istitle() else 1 for word in words]
    # The few greatest weights are cut, so that one byte is precise enough for the others.
    weights = weights.clip(max=numpy.percentile(weights, 99.9))
    vectors = smoothed(unit(vectors).astype("float32")) * weights[:, None]
    hashes, codes = zip(*sorted(entries(words, vectors)))
    output.write_bytes(b"".join(hashes + codes))


if __name__ == "__main__":
    main()
