# SPDX-License-Identifier: Apache-2.0
"""Measures how often POST /search finds the right one of 199 tools, compared with the keyword
ranking BM25.

The questions are those of ToolE, the data set of MetaTool by Yue Huang and others (MIT licence,
https://arxiv.org/abs/2310.03128): 20,614 questions, which language models have written and its
authors have checked, each with the tool that answers it. A tool becomes a peer, with its name as ID
and its description as `about`.

The second figure is for peers that also name up to five `examples`, as many as fit their metadata:
questions from the same set, which are then not asked.
"""

import collections
import csv
import functools
import hashlib
import http.client
import json
import math
import pathlib
import random
import re

from measure import BUILD, Missing
from nodes import LASTING, cluster_in, single_node
from table import row

SOURCE = "https://github.com/HowieHwong/MetaTool"
COMMIT = "35e81bb7576826e980c80fed8f8c0a2b4a1e6fbb"
TOOLS, QUESTIONS = "dataset/plugin_des.json", "dataset/data/all_clean_data.csv"
SHA256 = {
    TOOLS: "c446ade5acfb8e16c477124250665021e63b11bf6cb232db04fc9ba6bed0389a",
    QUESTIONS: "cf2eb0474396677530931def51012da4e88f9f34f655332f04177b2054101baf",
}
SHOWN = 5  # a tool counts as found if it is among this many top results
EXAMPLES = 5
METADATA_MAX_BYTES = 512
SEED = 1
BM25_K1, BM25_B = 1.2, 0.75  # the defaults of Lucene


def text_of(name):
    folder = BUILD / "MetaTool"
    file = pathlib.Path(folder, name)
    if not file.exists() or hashlib.sha256(file.read_bytes()).hexdigest() != SHA256[name]:
        command = f"git clone {SOURCE} {folder}; git -C {folder} checkout {COMMIT}"
        raise Missing(f"data set {name}", command=command)
    return file.read_text(encoding="utf-8")


@functools.cache
def stop_words():
    source = (pathlib.Path(__file__).parents[2] / "addons/search/node/words.c").read_text()
    return set(re.findall(r'"(\w+)"', re.search(r"empty_words\[\] = {(.*?)}", source, re.S)[1]))


def words_of(text):
    """Splits camel case, drops a node's stop words, and stems the other words as a node does: it
    removes common English endings and keeps six letters."""
    words = re.findall(r"[a-z0-9]+", re.sub(r"(?<=[a-z])(?=[A-Z])", " ", text).lower())
    words = [word for word in words if len(word) > 1 and word not in stop_words()]
    return [re.sub(r"(?<=...)(ing|ed|es|s|e)$", "", word)[:6] for word in words]


def found_by_bm25(metadata, questions):
    """Returns the share of questions whose tool is among the first results of BM25."""
    texts = {name: [name, one["about"], *one.get("examples", [])] for name, one in metadata.items()}
    counts = {name: collections.Counter(words_of(" ".join(texts[name]))) for name in texts}
    mean_length = sum(one.total() for one in counts.values()) / len(counts)
    weights = collections.defaultdict(dict)
    for name, words in counts.items():
        damping = BM25_K1 * (1 - BM25_B + BM25_B * words.total() / mean_length)
        for word, count in words.items():
            weights[word][name] = count * (BM25_K1 + 1) / (count + damping)
    found = 0
    for text, tool in questions:
        scores = collections.Counter()
        for word in sorted(set(words_of(text)) & weights.keys()):
            having = len(weights[word])
            rarity = math.log(1 + (len(counts) - having + 0.5) / (having + 0.5))
            for name, weight in weights[word].items():
                scores[name] += rarity * weight
        found += tool in dict(scores.most_common(SHOWN))
    return 100 * found / len(questions)


def found_by(node, questions):
    """Returns the share of questions whose tool is among the first results of POST /search."""
    connection = http.client.HTTPConnection(node.http)
    found = 0
    for text, tool in questions:
        body = json.dumps({"query": {"text": text}, "pageSize": SHOWN})
        connection.request("POST", "/search", body, {"Content-Type": "application/json"})
        results = json.loads(connection.getresponse().read())["results"]
        found += tool in [entry["displayName"] for entry in results]
    connection.close()
    return 100 * found / len(questions)


def with_examples(tools, questions):
    """Returns each tool's metadata, and the questions that are not in them."""
    chance, told, used = random.Random(SEED), {}, set()
    for name, about in tools.items():
        own = sorted({text for text, tool in questions if tool == name})
        examples = []
        for text in chance.sample(own, len(own)):
            size = len(json.dumps({"about": about, "examples": [*examples, text]}).encode())
            if len(examples) < EXAMPLES and size <= METADATA_MAX_BYTES:
                examples.append(text)
        told[name] = {"about": about, "examples": examples}
        used.update(examples)
    return told, [one for one in questions if one[0] not in used]


def register(node, metadata):
    for name, members in metadata.items():
        assert node.register(name, [], metadata=members).status_code == 200, name


def finding(folder, _seconds):
    tools = json.loads(text_of(TOOLS))
    lines = csv.DictReader(text_of(QUESTIONS).splitlines())
    questions = [(line["Query"], line["Tool"]) for line in lines]
    what = f"correct tool in the top {SHOWN} results (% of queries)"
    cases = {
        what: ({name: {"about": about} for name, about in tools.items()}, questions),
        "  same, with example queries for each tool (%)": with_examples(tools, questions),
    }
    with cluster_in(folder, LASTING) as cluster:
        node = single_node(cluster)
        for title, (metadata, asked) in cases.items():
            register(node, metadata)
            yield row(title, found_by(node, asked), found_by_bm25(metadata, asked), "BM25")
